//! The built files of the web console.
