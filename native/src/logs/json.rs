//! A JSON parser that accepts the same texts as ClickHouse, and writes values as its `JSONExtractRaw` does.

use super::body::Text;
use crate::attributes::Value;

/// ClickHouse refuses values in this many arrays and objects.
const DEPTH_LIMIT: usize = 1024;

/// A position in a text that is valid UTF-8. Methods return `None` if it is not valid JSON.
pub struct Parser<'a> {
    rest: &'a [u8],
    depth: usize,
    /// The view parses an inner object again from its own output, in which a float may look like an integer.
    pub is_read_twice: bool,
}

impl<'a> Parser<'a> {
    pub fn new(text: &'a [u8]) -> Self {
        Self { rest: text, depth: 0, is_read_twice: false }
    }

    pub fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// Skips white space, and returns the next byte.
    pub fn peek(&mut self) -> Option<u8> {
        self.take_while(|byte| matches!(byte, b' ' | b'\t' | b'\n' | b'\r'));
        self.rest.first().copied()
    }

    /// Reads an object. `visit` gets each key, and must read its value.
    pub fn object(&mut self, mut visit: impl FnMut(&mut Self, Text<'a>) -> Option<()>) -> Option<()> {
        self.list(*b"{}", |parser| {
            let key = parser.string()?;
            parser.expect(b':')?;
            visit(parser, key)
        })
    }

    /// Returns the stored text of a value, and the letter of its type. Arrays and objects are JSON, with `j`.
    pub fn value(&mut self) -> Option<(Text<'a>, u8)> {
        match self.peek()? {
            b'"' => Some((self.string()?, b's')),
            b'{' | b'[' => {
                let mut text = Vec::new();
                self.copy_value(&mut text)?;
                Some((text.into(), b'j'))
            }
            _ => Some(match self.word()? {
                (text, true) => (text, b's'),
                (text, _) => match &text[..] {
                    b"null" => (b"".into(), b'n'),
                    b"true" | b"false" => (text, b'b'),
                    number => (text.clone(), number_letter(number)),
                },
            }),
        }
    }

    fn copy_value(&mut self, output: &mut Vec<u8>) -> Option<()> {
        let first = self.peek()?;
        let last = match first {
            b'"' => return self.string().map(|text| write_string(&text, output)),
            b'{' => b'}',
            b'[' => b']',
            _ => {
                let (text, is_string) = self.word()?;
                if is_string {
                    write_string(&text, output)
                } else {
                    output.extend_from_slice(&text)
                }
                return Some(());
            }
        };
        output.push(first);
        self.list([first, last], |parser| {
            if first == b'{' {
                write_string(&parser.string()?, output);
                parser.expect(b':')?;
                output.push(b':');
            }
            parser.copy_value(output)?;
            output.push(b',');
            Some(())
        })?;
        if output.ends_with(b",") {
            output.pop();
        }
        output.push(last);
        Some(())
    }

    pub fn list(&mut self, [first, last]: [u8; 2], mut element: impl FnMut(&mut Self) -> Option<()>) -> Option<()> {
        self.expect(first)?;
        self.depth += 1;
        let mut has_element = self.peek()? != last;
        while has_element {
            (self.depth < DEPTH_LIMIT).then(|| element(self))??;
            has_element = self.expect(b',').is_some();
        }
        self.depth -= 1;
        self.expect(last)
    }

    pub fn string(&mut self) -> Option<Text<'a>> {
        let is_plain = |byte| byte != b'"' && byte != b'\\' && byte >= b' ';
        self.expect(b'"')?;
        let mut text = Text::from(self.take_while(is_plain));
        loop {
            let character = match self.take(1)? {
                b"\"" => return Some(text),
                b"\\" => self.escaped_character()?,
                _ => return None,
            };
            text.to_mut().extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
            text.to_mut().extend_from_slice(self.take_while(is_plain));
        }
    }

    fn escaped_character(&mut self) -> Option<char> {
        let letter = self.take(1)?[0];
        if letter != b'u' {
            let index = b"\"\\/bfnrt".iter().position(|&known| known == letter)?;
            return Some(b"\"\\/\x08\x0C\n\r\t"[index].into());
        }
        let first = self.code_unit()?;
        char::from_u32(first.into()).or_else(|| {
            let second = (self.take(2)? == b"\\u").then(|| self.code_unit())??;
            char::decode_utf16([first, second]).next()?.ok()
        })
    }

    fn code_unit(&mut self) -> Option<u16> {
        self.take(4)?.iter().try_fold(0, |unit, &digit| Some(unit << 4 | char::from(digit).to_digit(16)? as u16))
    }

    /// Reads a number, `true`, `false` or `null`. Also returns whether it counts as a string: an integer beyond 64 bits.
    fn word(&mut self) -> Option<(Text<'a>, bool)> {
        let word = self.take_while(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'+' | b'.'));
        if matches!(word, b"true" | b"false" | b"null") {
            return Some((word.into(), false));
        }
        let mut number = Self::new(word.strip_prefix(b"-").unwrap_or(word));
        let text = std::str::from_utf8(word).ok()?;
        match (number.take_while(|byte| byte.is_ascii_digit()), number.rest) {
            ([] | [b'0', _, ..], _) => None,
            (zero @ b"0", []) => Some((zero.into(), false)),
            (_, []) => Some((word.into(), text.parse::<u64>().is_err() && text.parse::<i64>().is_err())),
            (_, [b'.', b'0'..=b'9', ..] | [b'e' | b'E', ..]) => {
                let text = Value::Double(text.parse().ok().filter(|value: &f64| value.is_finite())?).text();
                if !self.is_read_twice {
                    return Some((text, false));
                }
                Parser::new(&text).word().map(|(text, is_string)| (text.to_vec().into(), is_string))
            }
            _ => None,
        }
    }

    fn expect(&mut self, byte: u8) -> Option<()> {
        (self.peek()? == byte).then(|| self.rest = &self.rest[1..])
    }

    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        let (bytes, rest) = self.rest.split_at_checked(length)?;
        self.rest = rest;
        Some(bytes)
    }

    fn take_while(&mut self, accepts: impl Fn(u8) -> bool) -> &'a [u8] {
        let length = self.rest.iter().position(|&byte| !accepts(byte)).unwrap_or(self.rest.len());
        self.take(length).unwrap_or_default()
    }
}

/// A positive integer beyond `i64` is a string, so that no reader rounds it.
fn number_letter(number: &[u8]) -> u8 {
    match number {
        _ if is_integer(number) => b'i',
        _ if number.iter().any(|byte| b"-.e".contains(byte)) => b'd',
        _ => b's',
    }
}

/// Returns whether a text is an `i64` in its shortest form.
pub fn is_integer(text: &[u8]) -> bool {
    let is_shortest = text == b"0" || matches!(text, [b'1'..=b'9', ..] | [b'-', b'1'..=b'9', ..]);
    is_shortest && std::str::from_utf8(text).is_ok_and(|text| text.parse::<i64>().is_ok())
}

fn write_string(text: &[u8], output: &mut Vec<u8>) {
    output.push(b'"');
    for character in String::from_utf8_lossy(text).chars() {
        match (character, "\"\\\x08\x0C\n\r\t".find(character)) {
            (_, Some(index)) => output.extend([b'\\', b"\"\\bfnrt"[index]]),
            (..' ' | '\u{2028}' | '\u{2029}', _) => output.extend(format!("\\u{:04X}", u32::from(character)).bytes()),
            _ => output.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes()),
        }
    }
    output.push(b'"');
}
