//! Decodes lists that have few items. In a body with a whole content, millions of empty items would fit, and take many times
//! their length in memory.

use std::fmt;

use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

/// Number of items after which decoding ends. A field with a lower limit has a message of its own.
const MAX_ITEMS: usize = 100;

struct ShortList<T>(Vec<T>);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for ShortList<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(ShortList(Vec::new()))
    }
}

impl<'de, T: Deserialize<'de>> Visitor<'de> for ShortList<T> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a sequence")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut items: A) -> Result<Self, A::Error> {
        while let Some(item) = items.next_element()? {
            if self.0.len() == MAX_ITEMS {
                return Err(Error::custom(format_args!(
                    "too many items: more than {MAX_ITEMS}"
                )));
            }
            self.0.push(item);
        }
        Ok(self)
    }
}

pub(crate) fn required<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<Vec<T>, D::Error> {
    ShortList::deserialize(deserializer).map(|list| list.0)
}

pub(crate) fn optional<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<Option<Vec<T>>, D::Error> {
    Ok(Option::<ShortList<T>>::deserialize(deserializer)?.map(|list| list.0))
}
