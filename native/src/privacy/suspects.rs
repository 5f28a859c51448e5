//! The search for the few fields of a request that may have a credential. `credential_mask.py` has the patterns.
//!
//! If one of 500 spans has the text `token=abc`, a search of the whole request finds the keyword `token` there. The
//! other spans are not opened. In that span, only the attribute with the keyword is compared with the slower pattern
//! of suspects, and passed to Python.

use std::collections::HashMap;
use std::ops::Range;

use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::PyBytes;
use regex::bytes::{Regex, RegexBuilder};

use crate::wire::{Reader, Wire, write_varint};

#[pyclass(frozen, module = "spanhouse_native")]
pub struct SuspectFinder {
    /// For each type of message, the types of the messages in it by the number of their field.
    children: Vec<Vec<Option<usize>>>,
    keywords: Vec<Regex>,
    suspect: Regex,
}

#[pymethods]
impl SuspectFinder {
    #[new]
    fn new(children: Vec<HashMap<usize, usize>>, keywords: Vec<String>, suspect: &str) -> PyResult<Self> {
        let compile = |pattern: &str| {
            RegexBuilder::new(pattern).unicode(false).build().map_err(|error| PyValueError::new_err(error.to_string()))
        };
        let list = |types: &HashMap<_, _>| (0..u32::BITS as usize).map(|number| types.get(&number).copied()).collect();
        Ok(Self {
            children: children.iter().map(list).collect(),
            keywords: keywords.iter().map(|pattern| compile(pattern)).collect::<PyResult<_>>()?,
            suspect: compile(suspect)?,
        })
    }

    fn replace<'py>(
        &self,
        request_type: usize,
        request: Bound<'py, PyBytes>,
        replace: Bound<'py, PyAny>,
    ) -> PyResult<Bound<'py, PyBytes>> {
        let body = request.as_bytes();
        let lower_body = body.to_ascii_lowercase();
        let matches = self.keywords.iter().flat_map(|keyword| keyword.find_iter(&lower_body));
        // A match can begin in the length before a text, but its last byte is in that text.
        let mut positions = Vec::from_iter(matches.map(|keyword| keyword.end() - 1));
        positions.sort();
        let mut search = Search { finder: self, body, lower_body: &lower_body, positions: &positions, replace };
        Ok(match search.message(request_type, 0..body.len())? {
            Some(new_body) => PyBytes::new(request.py(), &new_body),
            None => request,
        })
    }
}

struct Search<'a, 'py> {
    finder: &'a SuspectFinder,
    body: &'a [u8],
    lower_body: &'a [u8],
    /// Those of the keywords that the search has not passed yet.
    positions: &'a [usize],
    replace: Bound<'py, PyAny>,
}

impl Search<'_, '_> {
    /// Returns the message in a range of the request with its new fields, or `None` if none has changed.
    fn message(&mut self, message_type: usize, range: Range<usize>) -> PyResult<Option<Vec<u8>>> {
        let mut reader = Reader::new(&self.body[range.clone()]);
        let (mut output, mut copy_start) = (Vec::new(), range.start);
        while let Some(&position) = self.positions.first().filter(|&&position| position < range.end) {
            let start = range.end - reader.rest().len();
            let Some((number, wire)) = reader.field()? else { break };
            let end = range.end - reader.rest().len();
            if position >= end {
                continue;
            }
            if let Wire::Bytes(content) = wire
                && let Some(new_content) = self.field(message_type, number, end - content.len()..end)?
            {
                output.extend_from_slice(&self.body[copy_start..start]);
                write_varint(&mut output, u64::from(number) << 3 | 2);
                write_varint(&mut output, new_content.len() as u64);
                output.extend(new_content);
                copy_start = end;
            }
            while self.positions.first().is_some_and(|&position| position < end) {
                self.positions = &self.positions[1..];
            }
        }
        Ok((copy_start > range.start).then(|| [&output, &self.body[copy_start..range.end]].concat()))
    }

    fn field(&mut self, message_type: usize, number: u32, content: Range<usize>) -> PyResult<Option<Vec<u8>>> {
        if let Some(&Some(child_type)) = self.finder.children[message_type].get(number as usize) {
            return self.message(child_type, content);
        }
        if !self.finder.suspect.is_match(&self.lower_body[content.clone()]) {
            return Ok(None);
        }
        let result = self.replace.call1((message_type, number, &self.body[content.clone()]))?;
        let new_content: &[u8] = result.extract()?;
        Ok((*new_content != self.body[content]).then(|| new_content.to_vec()))
    }
}
