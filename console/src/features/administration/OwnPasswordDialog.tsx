// The dialog in which users change their own password.
import { useState } from 'react';
import { call } from '@/api/client';
import { defineMessages, useMessages } from '@/i18n/messages';
import { ActionDialog } from '@/ui/ActionDialog';
import { TextField } from '@/ui/fields';

// Apart from the other words of the administration, because each page has this dialog.
export const ownPasswordMessages = defineMessages({
  en: {
    change: 'Change password',
    currentPassword: 'Current password',
    newPassword: 'New password',
    repeatPassword: 'Repeat the new password',
    passwordsDiffer: 'The two passwords differ.',
    ownPasswordText: 'Your other sessions and tokens end.',
    passwordChanged: 'The password is changed',
  },
  zh: {
    change: '修改密码',
    currentPassword: '当前密码',
    newPassword: '新密码',
    repeatPassword: '确认新密码',
    passwordsDiffer: '两次输入的密码不一致。',
    ownPasswordText: '你的其他会话和令牌将失效。',
    passwordChanged: '密码已修改',
  },
});

export function OwnPasswordDialog({ name, onClose }: { name: string; onClose: () => void }) {
  const t = useMessages(ownPasswordMessages);
  const [currentPassword, setCurrent] = useState('');
  const [newPassword, setNew] = useState('');
  const [repeated, setRepeated] = useState('');
  const ready = currentPassword && newPassword && repeated === newPassword;
  return (
    <ActionDialog
      title={t.change}
      calls={
        ready ? [call('PUT', 'session/password', { query: { name }, body: { currentPassword, newPassword } })] : []
      }
      confirm={t.change}
      done={t.passwordChanged}
      onClose={onClose}
    >
      <TextField
        label={t.currentPassword}
        type="password"
        autoComplete="current-password"
        value={currentPassword}
        onChange={setCurrent}
        autoFocus
      />
      <TextField
        label={t.newPassword}
        type="password"
        autoComplete="new-password"
        value={newPassword}
        onChange={setNew}
        hint={t.ownPasswordText}
      />
      <TextField
        label={t.repeatPassword}
        type="password"
        autoComplete="new-password"
        value={repeated}
        onChange={setRepeated}
        error={!newPassword.startsWith(repeated) && t.passwordsDiffer}
      />
    </ActionDialog>
  );
}
