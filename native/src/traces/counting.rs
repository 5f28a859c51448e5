//! The column `counting`: what a correction needs in order to take back the count of a span, beyond its other columns.
//!
//! ```text
//! bits    0             1              2-3    4-5         6-7       8-9           16-31
//!         always set    nested error   role   operation   request   environment   twins
//! ```
//!
//! The value 0 says that nothing is known about the count of a span, which therefore stays as it is.

use super::budget::{Form, Names};
use super::overrides::Role;
use super::span::Span;

const ROLES: [Option<Role>; 4] = [None, Some(Role::Request), Some(Role::Stream), Some(Role::None)];
const FORMS: [Form; 4] = [Form::Exact, Form::Template, Form::Other, Form::Other];

#[derive(Clone, Copy, Default)]
pub struct Counting {
    pub has_nested_error_status: bool,
    /// By the rules at its arrival.
    pub role: Option<Role>,
    pub names: Names,
    /// With the ids and the segment of the span, this identifies its row.
    pub twins: u16,
}

impl Counting {
    pub fn of(span: &Span) -> Self {
        let (header, has_nested_error_status) = (&span.header, span.entry.has_nested_error_status);
        Self { has_nested_error_status, role: header.role, names: span.names, twins: header.twins }
    }

    pub fn encode(self) -> u32 {
        let Names { operation, request, environment } = self.names;
        let role = self.role.map_or(0, |role| role as u32 + 1);
        let names = operation as u32 | (request as u32) << 2 | (environment as u32) << 4;
        1 | u32::from(self.has_nested_error_status) << 1 | role << 2 | names << 4 | u32::from(self.twins) << 16
    }

    pub fn decode(bits: u32) -> Self {
        let two_bits = |first: u32| (bits >> first & 3) as usize;
        let [operation, request, environment] = [4, 6, 8].map(|first| FORMS[two_bits(first)]);
        Self {
            has_nested_error_status: bits & 2 != 0,
            role: ROLES[two_bits(2)],
            names: Names { operation, request, environment },
            twins: (bits >> 16) as u16,
        }
    }
}
