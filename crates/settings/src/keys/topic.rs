//! The macro that declares the keys of one topic.

/// Makes `KEYS`, and the struct `Values` with a field for each key, from a heading and rows of this form:
///
/// ```text
/// name: Type = kind "default", "unit", reader, "description";
/// ```
///
/// The [kind](crate::keys::KeyKind) is `value`, `optional` or `secret`. The last two make the field an `Option`.
macro_rules! topic {
    (
        $topic:literal;
        $($name:ident: $type:ty = $kind:ident $default:literal, $unit:literal, $read:expr, $description:literal;)*
    ) => {
        pub(crate) const KEYS: &[$crate::keys::key::Key] = &[$($crate::keys::key::Key {
            name: stringify!($name),
            topic: $topic,
            unit: $unit,
            default: $default,
            kind: topic!(@kind $kind),
            description: $description,
        },)*];

        #[derive(Clone, Debug)]
        #[deny(dead_code, reason = "a key that nothing reads would be accepted and ignored")]
        pub(crate) struct Values {
            $(pub(crate) $name: topic!(@type $kind $type),)*
        }

        impl Values {
            pub(crate) fn defaults() -> Result<Self, $crate::error::ConfigError> {
                Ok(Values { $($name: topic!(@default $kind $name $default $read),)* })
            }

            /// Reads the text of a key. Does nothing for a key of another topic.
            pub(crate) fn set(&mut self, key: &str, text: &str) -> Result<(), $crate::error::ValueError> {
                // An assignment to the field would count as a use for `dead_code`.
                *self = match key {
                    $(stringify!($name) => Values { $name: topic!(@given $kind $read(text)?), ..self.clone() },)*
                    _ => return Ok(()),
                };
                Ok(())
            }
        }
    };
    (@kind value) => { $crate::keys::key::KeyKind::Value };
    (@kind optional) => { $crate::keys::key::KeyKind::Optional };
    (@kind secret) => { $crate::keys::key::KeyKind::Secret };
    (@type value $type:ty) => { $type };
    (@type $kind:ident $type:ty) => { Option<$type> };
    (@given value $value:expr) => { $value };
    (@given $kind:ident $value:expr) => { Some($value) };
    (@default value $name:ident $text:literal $read:expr) => {
        $read($text).map_err(|rule| $crate::error::ConfigError::new(stringify!($name), "default", rule))?
    };
    (@default $kind:ident $name:ident $text:literal $read:expr) => { None };
}

pub(super) use topic;
