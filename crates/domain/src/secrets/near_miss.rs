//! Finds text that is meant as a reference, but is none, and so reaches clients as it is.

use rollcall_consensus::parts::secrets::references;

/// The offset of the first misspelled reference, such as `${rollcall.secrets.db.1}`.
pub fn near_miss(content: &[u8]) -> Option<usize> {
    let mut real = references::find(content)
        .map(|found| found.bytes.start)
        .peekable();
    memchr::memchr3_iter(b'$', b'{', b'(', content).find(|at| {
        let is_real = real.next_if(|start| start + 1 == *at).is_some();
        !is_real && content.get(at + 1..).is_some_and(names_a_secret)
    })
}

/// `ROLLCALL_SECRET_X` does not count: it may be a variable of the environment.
fn names_a_secret(text: &[u8]) -> bool {
    let text = text.trim_ascii_start();
    ["rollcall.secret", "rollcall:secret", "rollcall-secret"]
        .iter()
        .any(|start| {
            text.get(..start.len())
                .is_some_and(|head| head.eq_ignore_ascii_case(start.as_bytes()))
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slips_are_found_behind_real_references_and_other_placeholders() {
        let sound = "${rollcall.secret.a.1} ${rollcall.secret.b.2} ${ROLLCALL_SECRET} rollcall.secret $";
        assert_eq!(near_miss(sound.as_bytes()), None);
        for slip in [
            "${rollcall.secrets.db.1}",
            "${ rollcall.secret.db.1 }",
            "${Rollcall.Secret.db.1}",
            "${rollcall.secret:db.1}",
            "{{rollcall.secret.db.1}}",
            "$(rollcall.secret.db.1)",
            "$rollcall.secret.db.1",
        ] {
            assert!(
                near_miss(format!("{sound} {slip}").as_bytes()) > Some(sound.len()),
                "{slip}"
            );
        }
    }
}
