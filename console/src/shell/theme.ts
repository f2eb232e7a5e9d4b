// Light or dark. The styles read the choice from the root element.
import { definePreference } from '@/i18n/preference';

export const THEMES = ['system', 'light', 'dark'] as const;

export const theme = definePreference('theme', THEMES, 'system');
