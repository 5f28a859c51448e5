//! The rewriting of attributes, whose meaning can depend on the message that has them.

use pyo3::prelude::*;

use super::Rewrite;
use super::actions::{Action, Steps, hash, is_impersonal, is_plain};
use super::values::{only_scrubs, split_attribute};
use crate::attributes::Value;
use crate::conventions::PEER_ADDRESS;

/// What attributes describe. The peer of a call is a server.
#[derive(Clone, Copy, PartialEq)]
pub enum Owner {
    Series,
    Call,
    Record,
    Other,
}

impl Rewrite<'_, '_> {
    #[inline(always)]
    pub fn attribute(&mut self, number: u32, attribute: &[u8], sent: &[u8], owner: Owner) -> PyResult<()> {
        let Some((key, value)) = split_attribute(attribute) else {
            self.removed.push(Vec::new()); // an unknown value, which any message may repeat
            return self.ask_python_for_attribute(number, attribute, owner);
        };
        let steps = self.steps(key, false)?;
        if only_scrubs(&steps) && matches!(value, Value::String(text) if is_plain(text)) {
            self.output.extend_from_slice(sent);
            return Ok(());
        }
        if owner == Owner::Record && steps[0].masks_repeats {
            match value {
                Value::Array(_) => self.removed.push(Vec::new()), // Python reads its items
                _ => self.note_removed(&value.text()),
            }
        }
        if self.may_change_pairs(&steps, value)? {
            return self.ask_python_for_attribute(number, attribute, owner);
        }
        let is_server = || owner == Owner::Call && matches!(value, Value::String(_)) && is_peer_address(key);
        if self.is_unchanged(&steps, value)
            || steps[0].drops_by_preset() && (is_impersonal(value) || is_server())
            || matches!(value, Value::Map(_)) && self.is_untouched(key, &steps, value, false)?
        {
            self.output.extend_from_slice(sent);
            return Ok(());
        }
        let needs_suffix = owner == Owner::Series && keeps_series_apart(&steps);
        if steps[0].action == Action::Drop && !needs_suffix {
            self.hits.push(steps[0].counter);
            return if steps[0].is_geo { self.locate_value(steps[0], value) } else { Ok(()) };
        }
        let (start, hits) = (self.output.len(), self.hits.len());
        let content = self.open(number, attribute.len());
        self.write_bytes(1, key);
        let written =
            if needs_suffix { self.write_label(&steps, value) } else { self.write_value(2, &steps, value, true) };
        if written.is_none() {
            self.output.truncate(start);
            self.hits.truncate(hits);
            return self.ask_python_for_attribute(number, attribute, owner);
        }
        self.close(content);
        Ok(())
    }

    #[cold]
    fn ask_python_for_attribute(&mut self, number: u32, attribute: &[u8], owner: Owner) -> PyResult<()> {
        let arguments = (attribute, owner == Owner::Series, owner == Owner::Call);
        self.write_result(number, self.censor.call_method1("rewrite_attribute", arguments)?)
    }

    /// Writes a text after its rules, with a suffix if they change it. Returns `None` to leave it to Python.
    fn write_label(&mut self, steps: &Steps, value: Value) -> Option<()> {
        let Value::String(text @ [_, ..]) = value else { return None };
        let mut label = if steps[0].action == Action::Drop {
            self.hits.push(steps[0].counter);
            b"***".to_vec()
        } else {
            self.apply(steps, value, &mut Default::default())?.text().to_vec()
        };
        if label != text {
            label.push(b'~');
            hash(&self.suffix_hmac, text, &mut label);
        }
        self.write_value(2, &Steps::default(), Value::String(&label), false)
    }
}

fn keeps_series_apart(steps: &Steps) -> bool {
    steps.iter().all(|step| step.is_preset || matches!(step.action, Action::Keep | Action::Scrub))
}

fn is_peer_address(key: &[u8]) -> bool {
    PEER_ADDRESS.iter().chain(&["peer.ipv4", "peer.ipv6"]).any(|name| name.as_bytes() == key)
}
