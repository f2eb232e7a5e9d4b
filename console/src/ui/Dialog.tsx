// A dialog, or a drawer at the right edge. It is open while it is rendered.
import { X } from 'lucide-react';
import type { ReactNode } from 'react';
import { Dialog as AriaDialog, Heading, Modal, ModalOverlay } from 'react-aria-components';
import { useMessages } from '@/i18n/messages';
import { useProductionName } from '@/session/namespace';
import { Button } from './Button';
import { commonMessages } from './messages';
import { NamespaceTag } from './NamespaceTag';

export interface DialogProps {
  title: ReactNode;
  /** The namespace that the dialog reads or changes, or several. */
  namespace?: string | string[];
  size?: 'narrow' | 'normal' | 'wide' | 'full' | 'drawer';
  footer?: ReactNode;
  children?: ReactNode;
  /** Without it the dialog cannot be closed. */
  onClose?: () => void;
  /** Makes the dialog a form, which Enter and a button of the type `submit` send. */
  onSubmit?: () => void;
}

export function Dialog({ title, namespace, size = 'normal', footer, children, onClose, onSubmit }: DialogProps) {
  const t = useMessages(commonMessages);
  const isProduction = useProductionName(namespace) !== undefined;
  const tags = [...new Set([namespace ?? []].flat())].map((id) => <NamespaceTag key={id} namespace={id} />);
  const content = (
    <>
      <div className="dialog-body" tabIndex={size === 'narrow' || (onSubmit && size === 'normal') ? undefined : 0}>
        {tags.length > 1 && <div className="row">{tags}</div>}
        {children}
      </div>
      {footer && <div className="dialog-footer">{footer}</div>}
    </>
  );
  return (
    <ModalOverlay
      isOpen
      className={`overlay overlay-${size}`}
      // A click beside a form must not lose its input.
      isDismissable={!onSubmit && size !== 'full'}
      onOpenChange={() => onClose?.()}
    >
      <Modal className={`modal modal-${size}`}>
        <AriaDialog className="dialog" data-production={isProduction || undefined}>
          <div className="dialog-header">
            <Heading slot="title">{title}</Heading>
            {tags.length === 1 && tags}
            <span className="grow" />
            {onClose && <Button icon={X} label={t.close} variant="quiet" onPress={onClose} />}
          </div>
          {onSubmit ? (
            <form
              className="dialog-form"
              onSubmit={(event) => {
                event.preventDefault();
                // React passes the event on to the form of a dialog below this one.
                event.stopPropagation();
                onSubmit();
              }}
            >
              {content}
            </form>
          ) : (
            content
          )}
        </AriaDialog>
      </Modal>
    </ModalOverlay>
  );
}

export function Drawer(props: Omit<DialogProps, 'size'>) {
  return <Dialog {...props} size="drawer" />;
}
