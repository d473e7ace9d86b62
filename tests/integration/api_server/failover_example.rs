//! The members of `examples/validator-failover` share one pod template.

use crate::api_server::fixtures::example::member_set;

#[test]
fn members_differ_in_their_names_accounts_and_labels_only() {
    let [a, b] = ["a", "b"].map(|member| member_set(member).to_string());
    assert_eq!(
        a.replace("val-a", "val-b")
            .replace(r#""member":"a""#, r#""member":"b""#)
            .parse::<serde_json::Value>()
            .unwrap(),
        member_set("b")
    );
    assert!(b.contains("--member=$(MEMBER)") && b.contains("metadata.labels['member']"), "{b}");
}
