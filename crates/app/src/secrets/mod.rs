//! Secrets: values that only permitted machine tokens get, in place of the references in a content.
//!
//! | file | job |
//! | --- | --- |
//! | `follow` | keeps the vault, which is this member's copy of all versions, in step with the store |
//! | [`serving`], [`listening`] | what a query gets; how the MD5 of a listener is compared and shown |
//! | `checks` | what a publication must not do |
//! | [`administration`], [`copying`], `backup` | sets, lists, destroys and re-encrypts; copies to another configuration; restores |

pub mod administration;
pub(crate) mod backup;
mod checks;
pub mod copying;
pub(crate) mod follow;
pub mod listening;
pub mod serving;
