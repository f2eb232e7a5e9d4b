//! The levels of what webhooks store.

use rollcall_api_types::webhooks::{WebhookFilter, WebhookLanguage};
use rollcall_webhooks::definition::Definition;
use rollcall_webhooks::filter::is_later;

use super::{ANY_LEVEL, Document};

impl Document for Definition {
    fn level(&self) -> u8 {
        let Definition {
            format: _,
            url: _,
            secret: _,
            former_secret: _,
            filter,
            prefix: _,
            language,
            // Earlier releases see a disabled webhook, and drop the field when they change it.
            is_held: _,
        } = self;
        let of_language = match language {
            WebhookLanguage::English => ANY_LEVEL,
            WebhookLanguage::Chinese => 4,
        };
        level_of(filter).max(of_language)
    }
}

fn level_of(filter: &WebhookFilter) -> u8 {
    let WebhookFilter {
        types,
        namespaces: _,
        groups: _,
        names: _,
    } = filter;
    match types.iter().any(is_later) {
        true => 5,
        false => ANY_LEVEL,
    }
}
