// The user, with what concerns the own account.
import { CircleUser, KeyRound, LogIn, LogOut } from 'lucide-react';
import { useState } from 'react';
import { OwnPasswordDialog, ownPasswordMessages } from '@/features/administration/OwnPasswordDialog';
import { useMessages } from '@/i18n/messages';
import { useSession } from '@/session/session';
import { askToSignIn } from '@/session/sign-in-request';
import { Button } from '@/ui/Button';
import { Menu } from '@/ui/Menu';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { toast } from '@/ui/toast';
import { shellMessages } from './messages';

export function UserMenu() {
  const t = useMessages(shellMessages);
  const common = useMessages(commonMessages);
  const { caller, signOut } = useSession();
  const password = useMessages(ownPasswordMessages);
  const [changesPassword, setChangesPassword] = useState(false);
  if (!caller) {
    return (
      <Button icon={LogIn} variant="quiet" onPress={askToSignIn}>
        <span className="user-name">{common.signIn}</span>
      </Button>
    );
  }
  const leave = () => signOut().catch(() => toast(`${common.failed}: ${t.signOut}`, 'bad'));
  return (
    <>
      <Menu
        icon={CircleUser}
        variant="quiet"
        entries={[
          caller.kind === 'user' &&
            !caller.provider && {
              label: password.change,
              icon: KeyRound,
              onAction: () => setChangesPassword(true),
            },
          { label: t.signOut, icon: LogOut, onAction: leave },
        ]}
      >
        <span className="user-name">
          <SafeText>{caller.name}</SafeText>
        </span>
      </Menu>
      {changesPassword && <OwnPasswordDialog name={caller.name} onClose={() => setChangesPassword(false)} />}
    </>
  );
}
