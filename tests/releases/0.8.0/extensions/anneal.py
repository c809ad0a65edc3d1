"""A weighting rule that anneals the self-weight from 1 to its value in the graph. In this folder:

    nashgossip run ring --trust anneal --set 'alpha.rule={kind: anneal:anneal, options: {half_life: 5}}'

In Python, pass `PlayerSpec(rule=anneal)`. The weights are normalised, and an omitted neighbour gets 0. The run's
`frame("weights")` records them. Such a run usually has no reference equilibrium, so evaluate it by `held_out`.
"""


def anneal(context, half_life=10.0):
    remaining = 0.5 ** (context.move / half_life)
    own = remaining + (1 - remaining) * context.own
    return own, {j: (1 - remaining) * alpha for j, alpha in context.alpha.items()}
