//! The blocks of `docs/start/production.md`, and a machine that runs them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use cluster_tests::binary;

/// Takes the place of the programs that need root or Kubernetes. `kubectl` leaves a folder for each secret, and `applied.yaml`.
const STAND_INS: &str = r#"
apt() { mkdir etc; }
systemctl() { :; }
runuser() { [ "$1 $2 $3" = "-u rollcall --" ]; "${@:4}"; }
kubectl() {
    if [ "$1 $2" = "apply -f" ]; then cp "$3" applied.yaml; return; fi
    [ "$1 $2 $3" = "create secret generic" ]
    mkdir -p "secrets/$4"
    IFS=, read -ra files <<<"${5#--from-file=}"
    cp "${files[@]}" "secrets/$4"
}
"#;

/// The text of the page, with the names of a test in place of its examples.
#[derive(Clone)]
pub(super) struct Page(String);

impl Page {
    pub(super) fn read() -> Result<Self> {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/start/production.md");
        Ok(Page(fs::read_to_string(path)?))
    }

    pub(super) fn with(&self, example: &str, value: &str) -> Self {
        assert!(self.0.contains(example), "the page has no {example}");
        Page(self.0.replace(example, value))
    }

    /// The language and the text of each block in the section whose heading begins so.
    fn blocks(&self, heading: &str) -> Result<impl Iterator<Item = (&str, &str)>> {
        let mut sections = self.0.split("\n## ");
        let section = sections.find(|section| section.starts_with(heading));
        let parts = section
            .with_context(|| format!("no section {heading}"))?
            .split("```");
        Ok(parts
            .skip(1)
            .step_by(2)
            .filter_map(|block| block.split_once('\n')))
    }

    /// The first block of a section that has this language.
    pub(super) fn block(&self, heading: &str, language: &str) -> Result<&str> {
        let found = self.blocks(heading)?.find(|block| block.0 == language);
        Ok(found.with_context(|| format!("no {language} in {heading}"))?.1)
    }

    /// A script that runs the commands of a section, and writes its files, in their order.
    pub(super) fn script(&self, heading: &str) -> Result<String> {
        let steps = self.blocks(heading)?.filter_map(|(language, text)| {
            if language == "sh" {
                return Some(text.to_owned());
            }
            let file = text.lines().next()?.strip_prefix("# ")?;
            Some(format!("cat >{file} <<'END'\n{text}END\n"))
        });
        Ok(steps.collect())
    }
}

/// A folder with a shell, which keeps the variables `ROLLCALL_*` that a script has exported.
pub(super) struct Machine(PathBuf);

impl Machine {
    pub(super) fn new(folder: &Path, java_home: &Path) -> Result<Self> {
        let machine = Machine(folder.to_owned());
        fs::create_dir_all(machine.path("bin"))?;
        std::os::unix::fs::symlink(binary::rollcall().canonicalize()?, machine.path("bin/rollcall"))?;
        let profile = format!(
            "unset ${{!ROLLCALL_*}}\nexport XDG_CONFIG_HOME=/dev/null JAVA_HOME='{}'\nPATH=$PWD/bin:$JAVA_HOME/bin:$PATH\n{STAND_INS}",
            java_home.display()
        );
        fs::write(machine.path(".profile"), profile)?;
        fs::write(machine.path(".exports"), "")?;
        Ok(machine)
    }

    pub(super) fn path(&self, file: &str) -> PathBuf {
        self.0.join(file)
    }

    pub(super) fn copy_to(&self, other: &Machine, files: &[&str]) -> Result<()> {
        for file in files {
            fs::copy(self.path(file), other.path(file))?;
        }
        Ok(())
    }

    /// Returns the output of a script in which each command succeeds.
    pub(super) async fn run(&self, script: &str) -> Result<String> {
        let keep_exports = "for name in ${!ROLLCALL_*}; do declare -p $name; done >.exports";
        let mut command = Command::new("bash");
        command
            .args([
                "-ec",
                &format!(". ./.profile; . ./.exports\n{script}\n{keep_exports}"),
            ])
            .current_dir(&self.0);
        let output = binary::output(command).await?;
        ensure!(output.status.success(), "{script}: {output:?}");
        Ok(String::from_utf8(output.stdout)?)
    }
}
