//! Tests that keep the processors busy and bound times or memory. They run one after the other, on an idle machine.

mod beside_release;
mod comparison_load;
mod configuration_load;
mod history_load;
mod instructions;
mod many_clients;
mod memory;
mod native_load;
mod overload;
mod persistent_load;
mod site_load;
