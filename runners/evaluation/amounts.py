"""The format of metrics that may be large amounts, such as the RMSE of a price."""


def amount_text(value: float, spec: str = ".4g") -> str:
    """Formats a number with `spec`, but as a whole number where that would give an exponent from 1 to 8.

    >>> amount_text(50_310.4), amount_text(1372.2, "+.3g"), amount_text(0.38217), amount_text(3e12)
    ('50310', '+1372', '0.3822', '3e+12')
    """
    text = format(value, spec)
    if "e+" not in text or abs(value) >= 1e9:
        return text
    return format(value, "+.0f" if spec.startswith("+") else ".0f")
