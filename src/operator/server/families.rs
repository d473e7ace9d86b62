//! Metrics that are written at each scrape, so that they take no memory in between.

use std::fmt::{Display, Write};

/// The length of all of them at most (bytes). Prometheus reads them every few seconds, and many refuse longer answers.
const MOST: usize = 4_500_000;

/// Writes families of gauges as `OpenMetrics` text, up to a limit.
pub struct Families<'a> {
    out: &'a mut String,
    most: usize,
    left_out: u64,
}

/// One family of gauges.
pub struct Family<'a, 'b> {
    name: &'static str,
    families: &'a mut Families<'b>,
}

impl<'a> Families<'a> {
    pub(super) fn new(out: &'a mut String) -> Self {
        let most = out.len() + MOST;
        Self { out, most, left_out: 0 }
    }

    /// `write` gets the family, and writes its samples. Those that no longer fit are left out, so the important ones go first.
    pub fn gauge(&mut self, name: &'static str, help: &str, write: impl FnOnce(&mut Family<'_, 'a>)) {
        // Writing to a string cannot fail.
        let _ = write!(self.out, "# HELP {name} {help}.\n# TYPE {name} gauge\n");
        write(&mut Family { name, families: self });
    }

    pub(super) fn end(mut self) {
        let left_out = self.left_out;
        self.most = usize::MAX;
        let help = "Samples of targets that did not fit into this answer";
        self.gauge("mainstay_samples_left_out", help, |family| family.sample(&[], left_out));
    }
}

impl Family<'_, '_> {
    pub fn sample(&mut self, labels: &[(&str, &str)], value: impl Display) {
        let start = self.families.out.len();
        let out = &mut *self.families.out;
        out.push_str(self.name);
        for (index, (name, text)) in labels.iter().enumerate() {
            out.push(if index == 0 { '{' } else { ',' });
            out.push_str(name);
            out.push_str("=\"");
            for c in text.chars() {
                match c {
                    '\\' => out.push_str("\\\\"),
                    '"' => out.push_str("\\\""),
                    '\n' => out.push_str("\\n"),
                    c => out.push(c),
                }
            }
            out.push('"');
        }
        let _ = writeln!(out, "{} {value}", if labels.is_empty() { "" } else { "}" });
        if out.len() > self.families.most {
            out.truncate(start);
            self.families.left_out += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_escaped_and_the_size_is_limited() {
        let mut out = String::new();
        let mut families = Families::new(&mut out);
        families.gauge("a", "Help", |family| family.sample(&[("x", "a\"b\\c\nd"), ("y", "")], 1.5));
        families.most = 80;
        families.gauge("b", "Help", |family| {
            family.sample(&[("x", &"long".repeat(20))], 1);
        });
        families.end();
        assert_eq!(
            out,
            "# HELP a Help.\n# TYPE a gauge\na{x=\"a\\\"b\\\\c\\nd\",y=\"\"} 1.5\n# HELP b Help.\n# TYPE b gauge\n\
             # HELP mainstay_samples_left_out Samples of targets that did not fit into this answer.\n\
             # TYPE mainstay_samples_left_out gauge\nmainstay_samples_left_out 1\n"
        );
    }
}
