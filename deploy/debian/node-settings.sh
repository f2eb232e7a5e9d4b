# shellcheck shell=sh
# node_settings: runs the installed `rollcall settings` as the service would start, so with the variables, environment files and
# flags of its unit. scripts/release.sh copies this file into preinst and postinst.
node_settings() (
    unit=''
    if [ -d /run/systemd/system ]; then
        systemctl daemon-reload
        # Only the lines that give the node its settings. Others, such as ExecStopPost, could disturb the running node.
        unit=$(systemctl cat rollcall.service 2>/dev/null | sed '/^[[:space:]]*[#;]/d' | sed -E -n '
            :join
            /\\$/ { N; s/\\\n/ /; b join
            }
            s/^[[:space:]]*([A-Za-z]+)[[:space:]]*=[[:space:]]*/\1=/
            s,^ExecStart=/usr/bin/rollcall( |$),&settings ,
            /^(ExecStart|(Pass|Unset)?Environment(File)?|(Load|Set)Credential(Encrypted)?|User|(Supplementary)?Groups?|WorkingDirectory)=/p')
    fi
    command=$(echo "$unit" | grep '^ExecStart=' | tail -n 1)
    case $command in
    'ExecStart=/usr/bin/rollcall settings '*) ;;
    # No unit starts the program itself, so only the file is known.
    *) exec env -i /usr/bin/rollcall settings --config /etc/rollcall/rollcall.toml 2>&1 ;;
    esac
    check=rollcall-settings.service
    output=$(mktemp -p /run)
    trap 'rm -f "$output" "/run/systemd/system/$check"; systemctl reset-failed "$check" 2>/dev/null || true; systemctl daemon-reload' EXIT
    # The unit may have secrets.
    umask 077
    printf '%s\n' '[Service]' Type=oneshot TimeoutStartSec=2min "StandardOutput=file:$output" "$unit" >"/run/systemd/system/$check"
    systemctl daemon-reload
    status=0
    if ! systemctl start "$check" 2>/dev/null; then
        status=$(systemctl show --value --property=ExecMainStatus "$check")
        # The program has not run, for example because an environment file is missing.
        [ "$status" != 0 ] || status=1
    fi
    cat "$output"
    exit "$status"
)
