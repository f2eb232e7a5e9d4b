//! Tests of the native API and of the commands that use it, with real nodes.

mod api;
