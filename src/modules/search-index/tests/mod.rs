mod generate;
mod histories;
mod model;
mod sizes;
mod sliced;
