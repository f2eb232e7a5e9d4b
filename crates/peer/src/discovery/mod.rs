//! Who the members are: the member list, and the check that the advertised address leads to this process.

mod dual_stack;
pub(crate) mod link_sources;
pub(crate) mod member_list;
pub(crate) mod own_address;
