// What the binding does for the kernel. Any of these may throw. The kernel is then in no defined state until the next `begin`.

/** Lets this answer use at least so much memory, and returns how much. */
export declare function growTo(bytesCount: f64): f64;

/** Takes a copy of whole TimeSeries messages, or of entries of a layout. */
export declare function takeOutput(start: usize, end: usize): void;

/** The double that is nearest to a valid decimal number. */
export declare function nearestDouble(start: usize, end: usize): f64;
