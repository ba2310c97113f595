//! Containers that know nothing of search.

pub mod bisection;
pub mod bitmap;
pub mod heap;
pub mod paged;
pub mod sorter;
pub mod strings;
pub mod table;

/// What a vector has allocated.
pub fn bytes_of<T>(items: &Vec<T>) -> usize {
    items.capacity() * size_of::<T>()
}
