mod generate;
mod histories;
mod keeping;
mod model;
mod reports;
mod sizes;
mod sliced;
