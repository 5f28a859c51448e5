//! The reasons why input is refused.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Error {
    /// The input is not protobuf, or has an encoding that no protobuf library writes.
    Malformed(&'static str),
    /// The rows would need far more memory than the input.
    TooLarge,
}

pub type Result<T> = std::result::Result<T, Error>;
