// The mark and the name of the product.

export function Brand() {
  return (
    <span className="brand">
      <svg viewBox="0 0 24 24" aria-hidden="true">
        <rect width="24" height="24" rx="6" />
        <path d="M5.5 8.5l2 2 3.5-4M5.5 16l2 2 3.5-4M14 8.5h4.5M14 16h4.5" />
      </svg>
      Rollcall
    </span>
  );
}
