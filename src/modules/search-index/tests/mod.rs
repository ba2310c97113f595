mod generate;
mod histories;
mod keeping;
mod model;
mod sizes;
mod sliced;
