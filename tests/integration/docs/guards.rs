//! The generated table of the guards by step.

use std::fmt::Write;

use mainstay_core::plan::{Guard, Step, guards_of};

const INTRODUCTION: &str = "# Guards by step

Generated from the code. A mark means that Mainstay asks this guard before it takes the step. [Guards](guards.md) says when
each one blocks, and which field changes that. They are asked from top to bottom, and the status names the first that blocks.

";

#[test]
fn table_of_guards_by_step_is_current() {
    let steps = Step::ALL.map(|step| format!("`{}`", step.name())).join(" | ");
    let mut page = format!("{INTRODUCTION}| guard | {steps} |\n|---|{}\n", ":-:|".repeat(Step::ALL.len()));
    for guard in Guard::ALL {
        let marks = Step::ALL.map(|step| if guards_of(step).contains(guard) { "✓" } else { "" });
        writeln!(page, "| `{}` | {} |", guard.name(), marks.join(" | ")).expect("a row");
    }
    super::assert_current("guards-by-step.md", &page);
}
