// Fields of forms, each with its label. They are the browser's own controls, which every IME and password manager knows.
import { type InputHTMLAttributes, type ReactNode, useId } from 'react';
import { visible } from '@/text/visible';
import { SafeText } from './SafeText';

interface FieldProps<T> {
  label: string;
  value: T;
  onChange: (value: T) => void;
  hint?: ReactNode;
  error?: string | false;
  disabled?: boolean;
  /** In a toolbar: the label stands before the control. */
  inline?: boolean;
}

interface ControlProps {
  id: string;
  'aria-describedby': string | undefined;
  'aria-invalid': boolean;
}

type FrameProps = Pick<FieldProps<never>, 'label' | 'hint' | 'error' | 'inline'>;

function Field({ label, hint, error, inline, control }: FrameProps & { control: (props: ControlProps) => ReactNode }) {
  const id = useId();
  return (
    <div className={inline ? 'field inline' : 'field'}>
      <label htmlFor={id}>{label}</label>
      {control({ id, 'aria-describedby': hint || error ? `${id}-note` : undefined, 'aria-invalid': Boolean(error) })}
      {(hint || error) && (
        <p id={`${id}-note`} className={error ? 'field-error' : 'field-hint'}>
          {error ? <SafeText>{error}</SafeText> : hint}
        </p>
      )}
    </div>
  );
}

type TextProps = FieldProps<string> &
  Omit<InputHTMLAttributes<HTMLInputElement | HTMLTextAreaElement>, 'value' | 'onChange'> & {
    mono?: boolean;
    /** Makes it a field of several lines. */
    rows?: number;
  };

export function TextField({ label, hint, error, inline, onChange, mono, ...input }: TextProps) {
  const Control = input.rows ? 'textarea' : 'input';
  return (
    <Field
      {...{ label, hint, error, inline }}
      control={(props) => (
        <Control
          className={mono ? 'input mono' : 'input'}
          autoComplete="off"
          spellCheck={false}
          onChange={(event) => onChange(event.target.value)}
          {...props}
          {...input}
        />
      )}
    />
  );
}

export interface Choice<T extends string> {
  value: T;
  label: string;
}

/** The choices of a record of labels. With `all`, a first choice of that label has the empty value. */
export function choicesOf<T extends string>(labels: Record<T, string>): Choice<T>[];
export function choicesOf<T extends string>(labels: Record<T, string>, all: string): Choice<T | ''>[];
export function choicesOf(labels: Record<string, string>, all?: string): Choice<string>[] {
  const choices = Object.entries(labels).map(([value, label]) => ({ value, label }));
  return all === undefined ? choices : [{ value: '', label: all }, ...choices];
}

type ChoiceProps<T extends string> = FieldProps<T> & { choices: Choice<T>[] };

export function SelectField<T extends string>({ value, onChange, choices, disabled, ...frame }: ChoiceProps<T>) {
  return (
    <Field
      {...frame}
      control={(props) => (
        <select
          className="input"
          value={value}
          disabled={disabled}
          onChange={(event) => onChange(event.target.value as T)}
          {...props}
        >
          {choices.map((choice) => (
            <option key={choice.value} value={choice.value}>
              {visible(choice.label)}
            </option>
          ))}
        </select>
      )}
    />
  );
}

/** A few choices side by side, of which one click takes one. With `inline`, only screen readers get the label. */
export function Segmented<T extends string>({ label, value, onChange, choices, disabled, inline }: ChoiceProps<T>) {
  const name = useId();
  return (
    <fieldset className="field" disabled={disabled}>
      <legend className={inline ? 'visually-hidden' : undefined}>{label}</legend>
      <div className="segmented">
        {choices.map((choice) => (
          <label key={choice.value}>
            <input type="radio" name={name} checked={choice.value === value} onChange={() => onChange(choice.value)} />
            {choice.label}
          </label>
        ))}
      </div>
    </fieldset>
  );
}

export function Checkbox({ label, value, onChange, disabled }: FieldProps<boolean>) {
  return (
    <label className="checkbox">
      <input type="checkbox" checked={value} disabled={disabled} onChange={(event) => onChange(event.target.checked)} />
      {label}
    </label>
  );
}

export function FileField(props: FrameProps & { accept?: string; onChange: (file: File | undefined) => void }) {
  return (
    <Field
      {...props}
      control={(control) => (
        <input type="file" accept={props.accept} onChange={(e) => props.onChange(e.target.files?.[0])} {...control} />
      )}
    />
  );
}
