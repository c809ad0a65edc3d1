"""The utility of a player's generator on binarised MNIST, which does not depend on the size of its messages."""

from functools import cache

from sklearn.neighbors import KNeighborsClassifier

from nashgossip.games import load_dataset

ROWS = 2000


@cache
def real_rows():
    """Returns test images, which are apart from the validation images that the players own."""
    return load_dataset("mnist", part="test", binarize=0.4375).batch.select(slice(ROWS))


def utility(context) -> float:
    """Returns the accuracy on real images of all digits of a classifier that is trained on generated ones (TSTR)."""
    generated, real = context.model.generate(ROWS, context.rng), real_rows()
    classifier = KNeighborsClassifier(3).fit(generated.matrix(["x"]), generated["label"])
    return classifier.score(real.matrix(["x"]), real["label"])
