//! Mirrored instances with a real Nacos that the caller runs. Run one test at a time: a Nacos takes one bridge.

mod cases;
mod cost;
mod sides;
