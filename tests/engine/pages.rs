//! The container of shared pages against a plain list, with pages of pages.

use std::rc::Rc;

use proptest::prelude::*;
use proptest::sample::Index;
use seawall_data::types::module::pages::Pages;

type Nested = Pages<Rc<Pages<Rc<[u8]>>>>;
type Model = Vec<Vec<Vec<u8>>>;

fn page_of(texts: &[Vec<u8>]) -> Rc<Pages<Rc<[u8]>>> {
    Rc::new(texts.iter().map(|text| text[..].into()).collect())
}

fn model_of(pages: &Nested) -> Model {
    pages.iter().map(|page| page.iter().map(|text| text.to_vec()).collect()).collect()
}

fn change(pages: &mut Nested, model: &mut Model, (kind, place, len): (u8, Index, usize)) {
    let (at, text) = (place.index(model.len() + 1), vec![kind; len]);
    match kind {
        0 if at < model.len() => drop((pages.remove(at), model.remove(at))),
        1 if at < model.len() => {
            pages.edit(at, |page| page.insert(0, text[..].into()));
            model[at].insert(0, text);
        }
        2 if at < model.len() => {
            pages.edit(at, |page| page.items_mut(0).fill(9));
            model[at][0].fill(9);
        }
        _ => {
            let (old, new) = (at..model.len().min(at + len % 3), vec![vec![text; 2]; len % 5]);
            pages.splice(old.clone(), new.iter().map(|texts| page_of(texts)));
            model.splice(old, new);
        }
    }
}

proptest! {
    #[test]
    fn pages_follow_their_model_and_clones_stay_as_they_were(
        changes in prop::collection::vec(((0..4_u8, any::<Index>(), 0..300_usize), any::<bool>()), 0..40),
    ) {
        let (mut pages, mut model, mut clones) = (Nested::default(), Model::new(), Vec::new());
        for (step, is_cloned) in changes {
            clones.extend(is_cloned.then(|| (pages.clone(), model.clone())));
            change(&mut pages, &mut model, step);
        }
        clones.push((pages, model));
        for (mut pages, model) in clones {
            let recounted: Nested = model.iter().map(|texts| page_of(texts)).collect();
            prop_assert_eq!((model_of(&pages), pages.memory_bytes()), (model, recounted.unshared_bytes()));
            let mut before = pages.memory_bytes();
            while !pages.free_step(&mut 1) {
                prop_assert!(pages.memory_bytes() < std::mem::replace(&mut before, pages.memory_bytes()));
            }
            prop_assert_eq!(pages.memory_bytes(), 0);
        }
    }
}

#[test]
fn a_write_copies_one_page_and_a_step_frees_only_its_share() {
    let mut pages: Nested = (0..3).map(|_| page_of(&vec![vec![0; 1000]; 10])).collect();
    let clone = pages.clone();
    assert_eq!(clone.unshared_bytes() / 1024, 0);
    pages.edit(1, |page| page.items_mut(4)[0] = 1);
    assert_eq!(clone.unshared_bytes() / 1024, 1);
    drop(clone);
    assert!(!pages.free_step(&mut 4));
    assert_eq!(pages.unshared_bytes() / 1024, 26);
}
