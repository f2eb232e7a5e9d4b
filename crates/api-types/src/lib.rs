//! Requests and responses of the native API.
