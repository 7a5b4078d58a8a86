//! Reports misspelled fields and values of the wrong type, which a converter would otherwise read as absent.

use serde_json::Value;

use super::{Conversion, login, text::plain};
use crate::ignored::excerpt;

/// The fields of an object: each type, with the space-separated names that have it.
pub(super) type Schema = [(FieldType, &'static str)];

/// The type of value that a field requires.
#[derive(Clone, Copy)]
pub(super) enum FieldType {
    /// The value is unused, or is validated during conversion.
    Any,
    Text,
    Integer,
    Boolean,
    /// A Boolean, with or without quotes.
    LooseBoolean,
    List,
    TextList,
    Table,
}

impl FieldType {
    /// Describes the type, if `value` does not have it.
    fn expected_instead_of(self, value: &Value) -> Option<&'static str> {
        let (is_valid, expected) = match self {
            Self::Any => return None,
            Self::Text => (value.is_string(), "a string"),
            Self::Integer => (value.is_u64(), "a whole number, without quotes"),
            Self::Boolean => (value.is_boolean(), "true or false, without quotes"),
            Self::LooseBoolean => (plain(value).parse::<bool>().is_ok(), "true or false"),
            Self::List => (value.is_array(), "a list"),
            Self::TextList => {
                let items = value.as_array();
                (items.is_some_and(|it| it.iter().all(Value::is_string)), "a list of strings")
            }
            Self::Table => (value.is_object(), "a table of names and values"),
        };
        (!is_valid && !value.is_null()).then_some(expected)
    }
}

/// Reports the fields of `object` that `schema` does not list, and those of the wrong type.
pub(super) fn check_fields(object: &Value, schema: &Schema, out: &mut Conversion) {
    let mut has_unknown_condition = false;
    for (name, value) in object.as_object().into_iter().flatten() {
        // JSON has no comments, so users write them as fields.
        let is_comment = name.starts_with("//") || name.trim_matches(['_', '$']) == "comment";
        let is_known = schema.iter().flat_map(|(_, names)| names.split(' ')).any(|it| it == name);
        if !is_known && !is_comment {
            let reason =
                format!("the field {:?}; correct its spelling or remove it", excerpt(name));
            out.ignore(&format!("{name}={value}"), &reason);
            has_unknown_condition |= login::has_condition(&value.to_string());
        }
    }
    out.may_require_login |= has_unknown_condition && login::is_mentioned(&object.to_string());
    check_types(object, schema, out);
}

/// Reports the fields of the wrong type. Messages omit the value, which may contain a password.
pub(super) fn check_types(object: &Value, schema: &Schema, out: &mut Conversion) {
    for (field_type, names) in schema {
        for name in names.split(' ') {
            if let Some(expected) = field_type.expected_instead_of(&object[name]) {
                out.warn(&format!("the field {name:?} must be {expected}"));
            }
        }
    }
}
