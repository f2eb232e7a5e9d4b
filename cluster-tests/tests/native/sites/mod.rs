//! Clusters that borrow instances from each other. East is the reader, and west the sender.

#[cfg(feature = "extended")]
mod access;
mod drains;
#[cfg(feature = "extended")]
mod fake_sender;
#[cfg(feature = "all")]
mod host_names;
#[cfg(feature = "extended")]
mod limits;
#[cfg(feature = "extended")]
mod links;
mod lists;
#[cfg(feature = "extended")]
mod manual;
#[cfg(feature = "extended")]
mod mistakes;
mod outages;
mod pair;
#[cfg(feature = "extended")]
mod polls;
#[cfg(feature = "all")]
mod previous_release;
mod refusals;
#[cfg(feature = "extended")]
mod reports;
#[cfg(feature = "extended")]
mod restarts;
mod site;
#[cfg(feature = "extended")]
mod vouching;
