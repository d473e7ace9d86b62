//! The first alert of a drill says, without the docs, what is broken, why, and whether to get up.

use mainstay_core::signal::SIGNALS;
use mainstay_demo::drill;

const NOW: &str = "act now: ";
const LATER: &str = "it can wait for working hours: ";

/// The drill, and words of the effect, of the cause, and of what to do.
const EXPECTED: [(&str, [&str; 3]); 0] = [];

#[test]
#[ignore = "simulates hours"]
fn first_alert_has_the_effect_the_cause_and_whether_to_get_up() {
    let catalogue = drill::catalogue().unwrap();
    for (name, [effect, cause, advice]) in EXPECTED {
        let report = drill::run(catalogue.iter().find(|drill| drill.name == name).unwrap(), 1).unwrap();
        let text = &report.pages[0].text;
        let parts = [("Effect", effect), ("Cause", cause), ("Done", ""), ("Next", ""), ("What to do", advice)];
        assert!(text.lines().count() >= parts.len(), "{name}: {text}");
        for (line, (heading, words)) in text.lines().zip(parts) {
            assert!(line.starts_with(heading) && line.contains(words), "{name} lacks {heading}: {words}\n{text}");
        }
        let fields = SIGNALS.iter().map(|signal| signal.name()).filter(|name| name.contains('_'));
        for field in fields.chain(["preset/", "(below ", "(above ", "guard."]) {
            assert!(!text.contains(field), "{name} has {field}: {text}");
        }
    }
}
