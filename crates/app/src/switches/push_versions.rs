//! The switches that decide which clients get pushes over UDP.

/// The oldest version of a kind of clients that gets pushes.
#[derive(Clone, Copy, Debug)]
pub struct PushVersion {
    /// Name of the kind in the switch `pushVersion`.
    pub kind: &'static str,
    /// Field with the version in answers of v1 and v2. Also the name of the stored switch.
    pub field: &'static str,
    /// Field with the version in answers of v3.
    pub v3_field: &'static str,
    /// Default version.
    pub default: &'static str,
}

impl PushVersion {
    const fn new(
        kind: &'static str,
        field: &'static str,
        v3_field: &'static str,
        default: &'static str,
    ) -> Self {
        PushVersion {
            kind,
            field,
            v3_field,
            default,
        }
    }
}

const GO: PushVersion = PushVersion::new("go", "pushGoVersion", "pushVersionOfGo", "0.1.0");
const JAVA: PushVersion = PushVersion::new("java", "pushJavaVersion", "pushVersionOfJava", "0.1.0");
const PYTHON: PushVersion = PushVersion::new("python", "pushPythonVersion", "pushVersionOfPython", "0.4.3");
const C: PushVersion = PushVersion::new("c", "pushCVersion", "pushVersionOfC", "1.0.12");
const CSHARP: PushVersion = PushVersion::new("csharp", "pushCSharpVersion", "pushVersionOfCsharp", "0.9.0");

/// All kinds of clients that get pushes.
pub(super) const PUSH_VERSIONS: [PushVersion; 5] = [GO, JAVA, PYTHON, C, CSHARP];

/// Clients that get pushes, by the start of their name, as in Nacos 2.5.1.
pub const GRANTED: [(&str, PushVersion); 6] = [
    ("Nacos-Java-Client", JAVA),
    ("Nacos-DNS", PYTHON),
    ("Nacos-C-Client", C),
    ("vip-client4cpp", C),
    ("Nacos-Go-Client", GO),
    ("Nacos-CSharp-Client", CSHARP),
];
