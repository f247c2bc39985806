//! Finds the handler of a call.
