// In a review: who would not get the content because of its secrets.
import type { ReactElement } from 'react';
import { language } from '@/i18n/messages';
import { translated } from '@/i18n/node-texts';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import type { SyntaxCheck } from '../editor/syntax';

export function DeliveryWarnings({ check }: { check: SyntaxCheck }): ReactElement[] {
  const chosen = language.use();
  return (check.data?.deliveryWarnings ?? []).map((warning) => (
    <Banner key={warning} tone="warning">
      <SafeText limit={2_000}>{translated(warning, chosen) ?? warning}</SafeText>
    </Banner>
  ));
}
