// What the binding does for the kernel.

/** Throws if the running sort should end. A sort writes only to scratch memory, so it can end at any point. */
export declare function checkSort(): void;
