//! The patterns of Java's `SimpleDateFormat`, with the names and the week rules of the US locale.

use std::iter::Peekable;

use jiff::{ToSpan as _, ZonedDateTime, civil::Date};

const LETTERS: &str = "GyYMLwWDdFEuaHkKhmsSzZX";

/// A parsed pattern.
#[derive(Clone, Debug)]
pub(crate) struct DateFormat(Vec<Part>);

#[derive(Clone, Copy, Debug)]
enum Part {
    Literal(char),
    /// A pattern letter, and how often it is repeated.
    Field(char, usize),
}

impl DateFormat {
    /// Parses a pattern. The error is Java's message.
    pub(crate) fn parse(pattern: &str) -> Result<Self, String> {
        let mut parts = Vec::new();
        let mut is_quoted = false;
        let mut rest = pattern.chars().peekable();
        while let Some(next) = rest.next() {
            match next {
                '\'' if rest.next_if_eq(&'\'').is_some() => parts.push(Part::Literal('\'')),
                '\'' => is_quoted = !is_quoted,
                _ if is_quoted || !next.is_ascii_alphabetic() => parts.push(Part::Literal(next)),
                _ => parts.push(field(next, &mut rest)?),
            }
        }
        if is_quoted {
            return Err("Unterminated quote".to_owned());
        }
        Ok(Self(parts))
    }

    pub(crate) fn format(&self, time: &ZonedDateTime) -> String {
        let parts = self.0.iter().map(|part| match *part {
            Part::Literal(literal) => literal.to_string(),
            Part::Field(letter, count) => format_field(letter, count, time),
        });
        parts.collect()
    }
}

fn field(letter: char, rest: &mut Peekable<std::str::Chars<'_>>) -> Result<Part, String> {
    if !LETTERS.contains(letter) {
        return Err(format!("Illegal pattern character '{letter}'"));
    }
    let count = 1 + std::iter::from_fn(|| rest.next_if_eq(&letter)).count();
    if letter == 'X' && count > 3 {
        return Err(format!("invalid ISO 8601 format: length={count}"));
    }
    Ok(Part::Field(letter, count))
}

fn format_field(letter: char, count: usize, time: &ZonedDateTime) -> String {
    let name = |format: &str| time.strftime(format).to_string();
    let date = time.date();
    let year = |year: i16| if count == 2 { year % 100 } else { year };
    let number: i16 = match (letter, count) {
        ('G', _) => return "AD".to_owned(),
        ('M' | 'L', 3) => return name("%b"),
        ('M' | 'L', 4..) => return name("%B"),
        ('E', ..4) => return name("%a"),
        ('E', _) => return name("%A"),
        ('a', _) => return name("%p"),
        ('z', _) => return name("%Z"),
        ('X', _) if time.offset().is_zero() => return "Z".to_owned(),
        ('X', 1) => return name("%z").chars().take(3).collect(),
        ('Z', _) | ('X', 2) => return name("%z"),
        ('X', _) => return name("%:z"),
        ('y', _) => year(date.year()),
        ('Y', _) => year(end_of_week(date).year()),
        ('M' | 'L', _) => date.month().into(),
        ('w', _) => (end_of_week(date).day_of_year() + 6) / 7,
        ('W', _) => {
            let before = date.first_of_month().weekday().to_sunday_zero_offset();
            ((date.day() + before + 6) / 7).into()
        }
        ('D', _) => date.day_of_year(),
        ('d', _) => date.day().into(),
        ('F', _) => ((date.day() + 6) / 7).into(),
        ('u', _) => date.weekday().to_monday_one_offset().into(),
        ('H', _) => time.hour().into(),
        ('k', _) => ((time.hour() + 23) % 24 + 1).into(),
        ('K', _) => (time.hour() % 12).into(),
        ('h', _) => ((time.hour() + 11) % 12 + 1).into(),
        ('m', _) => time.minute().into(),
        ('s', _) => time.second().into(),
        _ => time.millisecond(),
    };
    let digits = number.to_string();
    "0".repeat(count.saturating_sub(digits.len())) + &digits
}

/// The Saturday of a date's week. A week belongs to the year in which it ends.
fn end_of_week(date: Date) -> Date {
    date.saturating_add((6 - date.weekday().to_sunday_zero_offset()).days())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn format(pattern: &str) -> Result<String, String> {
        let time = "2026-12-28T00:04:05.067+05:30[+05:30]".parse();
        Ok(DateFormat::parse(pattern)?.format(&time.expect("a time")))
    }

    #[test]
    fn patterns_print_as_in_java() {
        for (pattern, expected) in [
            ("yyyy-MM-dd HH:mm:ss:SSS", "2026-12-28 00:04:05:067"),
            ("EEE, d MMM yy h:m a Z", "Mon, 28 Dec 26 12:4 AM +0530"),
            ("EEEE MMMM G k K u F D", "Monday December AD 24 0 1 4 362"),
            ("YYYY-'W'ww W X XX XXX", "2027-W01 5 +05 +0530 +05:30"),
            ("'o''clock' ''é", "o'clock 'é"),
        ] {
            assert_eq!(format(pattern).as_deref(), Ok(expected));
        }
    }

    #[test]
    fn mistakes_have_javas_words() {
        let error = |pattern| format(pattern).expect_err(pattern);
        assert_eq!(error("yyyyT"), "Illegal pattern character 'T'");
        assert_eq!(error("'at"), "Unterminated quote");
        assert_eq!(error("XXXX"), "invalid ISO 8601 format: length=4");
    }
}
